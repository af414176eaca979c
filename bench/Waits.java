// SPDX-License-Identifier: Apache-2.0
//
// The Hadoop job of bench_sharing.py: Waits [-D name=value ...] FOLDER MAPS SECONDS URL. Each map
// waits so long, and then asks for URL/NUMBER. The client prints the job's application and ends.

import java.io.IOException;
import java.net.URI;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.conf.Configured;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.io.LongWritable;
import org.apache.hadoop.io.Text;
import org.apache.hadoop.mapreduce.Job;
import org.apache.hadoop.mapreduce.Mapper;
import org.apache.hadoop.mapreduce.lib.input.NLineInputFormat;
import org.apache.hadoop.mapreduce.lib.output.FileOutputFormat;
import org.apache.hadoop.util.Tool;
import org.apache.hadoop.util.ToolRunner;

public class Waits extends Configured implements Tool {
    public static class Piece extends Mapper<LongWritable, Text, LongWritable, Text> {
        @Override
        protected void map(LongWritable offset, Text url, Context context) throws IOException, InterruptedException {
            Thread.sleep(1000 * context.getConfiguration().getLong("waits.seconds", 0));
            URI.create(url.toString()).toURL().openStream().close();
            context.write(offset, url);
        }
    }

    @Override
    public int run(String[] words) throws Exception {
        Path input = new Path(words[0], "in");
        try (FSDataOutputStream lines = FileSystem.get(getConf()).create(input)) {
            for (int number = 0; number < Integer.parseInt(words[1]); number++)
                lines.writeBytes(words[3] + "/" + number + "\n");
        }
        getConf().set("waits.seconds", words[2]);
        Job job = Job.getInstance(getConf(), "waits");
        job.setJarByClass(Waits.class);
        job.setInputFormatClass(NLineInputFormat.class);
        job.setMapperClass(Piece.class);
        job.setNumReduceTasks(0);
        NLineInputFormat.addInputPath(job, input);
        FileOutputFormat.setOutputPath(job, new Path(words[0], "out"));
        job.submit();
        System.out.println(job.getJobID().toString().replace("job_", "application_"));
        return 0;
    }

    public static void main(String[] words) throws Exception {
        System.exit(ToolRunner.run(new Configuration(), new Waits(), words));
    }
}
